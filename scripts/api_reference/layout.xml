<doxygenlayout version="1.0">
  <!-- On a class's page, Create comes first. The groups that input_filter.py makes come last. -->
  <class>
    <briefdescription visible="yes"/>
    <includes visible="yes"/>
    <inheritancegraph visible="yes"/>
    <memberdecl>
      <publicstaticmethods title=""/>
      <publicmethods title=""/>
      <publicattributes title=""/>
      <publicstaticattributes title=""/>
      <nestedclasses visible="yes" title=""/>
      <publictypes title=""/>
      <protectedmethods title=""/>
      <friends title=""/>
      <membergroups visible="yes"/>
    </memberdecl>
    <detaileddescription title=""/>
    <memberdef>
      <functions title=""/>
      <variables title=""/>
      <typedefs title=""/>
      <enums title=""/>
      <related title=""/>
      <constructors title=""/>
    </memberdef>
    <allmemberslink visible="yes"/>
    <usedfiles visible="yes"/>
  </class>
</doxygenlayout>
